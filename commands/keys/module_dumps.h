// JSON documents and Bloom filters in DUMP, RESTORE and backups (values/rdb/module_value.h).
#pragma once

#include "commands/dump_work.h"
#include "commands/execution.h"
#include "values/rdb/module_value.h"

namespace cartwheel {

// Writes what follows the type byte. The key has its root.
void WriteModuleOf(Collection* elements, WorkMeter* meter, SpendWork spend, DumpWriter* out);
// Replies to DUMP.
void DumpModule(Execution& x, Collection* elements);

// Checks the size and a document's text, which becomes compact. If this returns false,
// the program must return.
bool PrepareModule(Execution& x, ModuleValue* value);
// These take a prepared value. The first replaces key 1, and does not reply.
Collection& RestoreModule(Execution& x, const ModuleValue& value);
// Returns false if key 1 is not the filter that the first part has made.
bool RestoreBloomPart(Execution& x, const ModuleValue& value);

}  // namespace cartwheel
