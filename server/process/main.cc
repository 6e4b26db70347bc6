// cartwheel: one node. Everything of substance is in server/process/driver.h.
#include "io/process/standard_files.h"
#include "server/process/run.h"

int main(int argc, char** argv) {
  cartwheel::ReserveStandardFiles();
  return cartwheel::RunCommandLine(argc, argv);
}
