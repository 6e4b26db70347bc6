// cartwheel: one node. Everything of substance is in server/process/driver.h.
#include "server/process/run.h"

int main(int argc, char** argv) { return cartwheel::RunCommandLine(argc, argv); }
