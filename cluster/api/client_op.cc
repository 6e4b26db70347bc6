#include "cluster/api/client_op.h"

namespace cartwheel {

AnyOperation::AnyOperation() = default;
AnyOperation::AnyOperation(const AnyOperation&) = default;
AnyOperation::AnyOperation(AnyOperation&&) noexcept = default;
AnyOperation& AnyOperation::operator=(const AnyOperation&) = default;
AnyOperation& AnyOperation::operator=(AnyOperation&&) noexcept = default;
AnyOperation::~AnyOperation() = default;

AnyResult::AnyResult() = default;
AnyResult::AnyResult(const AnyResult&) = default;
AnyResult::AnyResult(AnyResult&&) noexcept = default;
AnyResult& AnyResult::operator=(const AnyResult&) = default;
AnyResult& AnyResult::operator=(AnyResult&&) noexcept = default;
AnyResult::~AnyResult() = default;

}  // namespace cartwheel
