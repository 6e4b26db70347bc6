// The text of a double in a reply. It is Redis 7.4's, byte for byte. The texts of INCRBYFLOAT and
// of coordinates have another form (values/float_text.h). A pure function.
#pragma once

#include <string>

namespace cartwheel {

// Few digits that parse back to the same double: "0.1", "1e-7", "1.5e+300", "-0", "-inf", "nan".
// For about one double in a thousand, Redis has more digits than it needs, and so has this text.
std::string FormatDouble(double value);

}  // namespace cartwheel
