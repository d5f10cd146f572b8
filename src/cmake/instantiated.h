#pragma once
/// A part of the precompiled headers. It declares that two large templates are compiled in their
/// own libraries, because GCC would otherwise compile them again for each unity file. Both are
/// internal to their library, so this applies only to known versions.

#include <format>

#include <fmt/format.h>

#ifndef __clang__

#if _GLIBCXX_RELEASE == 16
// <chrono> and <thread> include <format>, whose inline functions use these. spool never calls them.
namespace std::__format {
extern template _Sink_iter<char> __do_vformat_to<char, 1>(_Sink_iter<char>, string_view,
                                                          format_context&);
extern template _Sink_iter<wchar_t> __do_vformat_to<wchar_t, 1>(_Sink_iter<wchar_t>, wstring_view,
                                                                wformat_context&);
}  // namespace std::__format
#endif

#if FMT_VERSION / 10000 == 9
// Later versions have this declaration.
namespace fmt::detail {
extern template void vformat_to<char>(buffer<char>&, string_view, format_args, locale_ref);
}  // namespace fmt::detail
#endif

#endif
