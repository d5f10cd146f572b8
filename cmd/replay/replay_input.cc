#include "replay/replay_input.h"

#include <algorithm>

#include "cli/context.h"
#include "consume/read_end.h"
#include "format/record_output.h"

namespace spool {

LaneInput::LaneInput(Store& store, const ConsumeOptions& options, const Common& common)
    : store_(store), context_{store.env(), options, &reader_, [&common](const std::string& text) {
                                if (!common.quiet) say(text);
                              }} {}

Result<void> LaneInput::add(ReplaySource& source, bool resumed) {
  TRY_ASSIGN(const TopicInfo topic, store_.find_topic(source.topic));
  SourceLane& lane = lanes_.emplace_back(source.topic, store_.place(topic, source.partition));
  lane.source = &source;
  TRY(lane.look(context_, resumed));
  source.start = lane.start;
  source.limit = lane.limit();
  source.log_end = lane.view.log_end;
  return {};
}

Lane& LaneInput::lane(const ReplaySource& source) {
  return *std::find_if(lanes_.begin(), lanes_.end(),
                       [&](const SourceLane& l) { return l.source == &source; });
}

Result<ReplayInput::Next> LaneInput::next() {
  if (!merge_) {
    std::vector<Lane*> lanes;
    for (SourceLane& lane : lanes_) {
      lane.start = lane.source->start;
      lanes.push_back(&lane);
    }
    merge_.emplace(context_, std::move(lanes), std::nullopt);
  }
  TRY_ASSIGN(Lane* const lane, merge_->next());
  current_ = lane;
  if (lane == nullptr) {
    for (SourceLane& l : lanes_)
      l.source->start = l.start;
    return Next{};
  }
  return Next{static_cast<SourceLane*>(lane)->source, &lane->stream->record(),
              lane->stream->batch().codec()};
}

bool LaneInput::print(std::int64_t number, const Printer& printer, Output& output) {
  return print_record(*current_, number, printer, output);
}

int LaneInput::status(const Common& common, bool timed_out, std::int64_t records) {
  return read_status(context_, common, timed_out, records);
}

}  // namespace spool
