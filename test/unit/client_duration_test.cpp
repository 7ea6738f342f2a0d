#include "client/duration.hpp"

#include <gtest/gtest.h>

namespace ql3 {
namespace {

TEST(Duration, ReadsEachUnit) {
  EXPECT_EQ(parse_duration("500ms"), Milliseconds(500));
  EXPECT_EQ(parse_duration("5s"), Milliseconds(5'000));
  EXPECT_EQ(parse_duration("2min"), Milliseconds(120'000));
  EXPECT_EQ(parse_duration("1h"), Milliseconds(3'600'000));
  EXPECT_EQ(parse_duration("0s"), Milliseconds(0));
  EXPECT_EQ(parse_duration("999999999h"), Milliseconds(999'999'999LL * 3'600'000));
}

TEST(Duration, ReadsCommonSpellings) {
  for (const char* text : {"90 s", " 90s\r\n", "90S", "90sec", "90\u00a0seconds", "1m30s", "1M30S",
                           "1.5m", "1 minute 30 seconds", ".025h", "00:01:30", "PT1M30S"}) {
    EXPECT_EQ(parse_duration(text), Milliseconds(90'000)) << text;
  }
  for (const char* text : {"8d", "1w1d", "8 Days", "P8D", "P7DT24H"}) {
    EXPECT_EQ(parse_duration(text), std::chrono::hours(192)) << text;
  }
}

TEST(Duration, ReadsRates) {
  for (const char* text : {"100/min", "100/minute", "100/m", " 100 / Min ", "100 per minute"}) {
    EXPECT_EQ(to_text(parse_rate(text).value()), "100/min") << text;
  }
  for (const char* text : {"", "100", "100/", "100/M", "100/month", "1,000/min", "1.5/s", "0/s"}) {
    EXPECT_FALSE(parse_rate(text)) << text;
  }
}

TEST(Duration, RefusesEverythingElse) {
  for (const char* text :
       {"",         "5",       "s",           "-1s",       "+1s",    "1e9s",  "P1Y",
        "infinity", "NaN",     "1000000000s", "0x5s",      "6M",     "6M 2d", "3mo",
        "P6M",      "PT",      "1,5s",        "1 000 s",   "1.2.3s", "1m30",  "1s1m",
        "1:30",     "0:60:00", "0.5ms",       "999999999w"}) {
    EXPECT_FALSE(parse_duration(text)) << text;
  }
}

TEST(Duration, WritesWhatItReads) {
  for (const char* text : {"500ms", "5s", "2min", "1h", "90s", "1500ms", "1000h1ms", "0s"}) {
    EXPECT_EQ(to_text(*parse_duration(text)), text);
  }
}

TEST(Duration, NamesTheValueAndTheLimits) {
  const Milliseconds least(1'000), most(300'000);
  EXPECT_EQ(duration_fault("1s", least, most), "");
  EXPECT_EQ(duration_fault("5min", least, most), "");
  EXPECT_EQ(duration_fault("999ms", least, most), "999ms is outside of 1s to 5min");
  EXPECT_EQ(duration_fault("301s", least, most), "301s is outside of 1s to 5min");
  EXPECT_NE(duration_fault("soon", least, most).find("\"soon\" is not a duration"),
            std::string::npos);
}

}  // namespace
}  // namespace ql3
