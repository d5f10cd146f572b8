/// How the review of a file is saved in a resume file.

#include "engine/files/saved_validation.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(SavedValidation, SavesAReviewAsItWasRead) {
  const struct {
    const char* rule;
    const char* word;
    const char* saved;
  } rows[] = {
      {"the values keep their order", "review=k,1,2,3,4,5,6", " review=k,1,2,3,4,5,6"},
      {"an unset value is -1", "review=k,-1,-1,-1,-1,-1,-1", " review=k,-1,-1,-1,-1,-1,-1"},
      {"zero is a value", "review=k,0,0,0,0,0,0", " review=k,0,0,0,0,0,0"},
      {"an older release saved no size", "review=k,1,2,3,4,5", " review=k,1,2,3,4,5,-1"},
      {"a later release may add values", "review=k,1,2,3,4,5,6,x", " review=k,1,2,3,4,5,6"},
      {"a shorter word is ignored", "review=k,1,2,3,4", ""},
      {"so is a malformed one", "review=k,1,2,3,4,5,x", ""},
  };
  for (const auto& row : rows) {
    SavedValidation saved;
    saved.parse_word(row.word);
    EXPECT_EQ(saved.words(), row.saved) << row.rule;
  }
}

}  // namespace
}  // namespace spool
