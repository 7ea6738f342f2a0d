// Entry point of the unit tests. They link the CLI's objects so that those are compiled only once.
// One of them defines main(), and the linker option --wrap=main starts this function instead.
#include <gtest/gtest.h>

extern "C" int __wrap_main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
