import { currentOid } from "../catalog/derived_oids.ts";
import type { CallContext } from "../types/mod.ts";
import { initialSetting } from "./settings.ts";
import { LATEST_VERSION } from "../versions.ts";

/** A context in which text forms depend neither on settings nor on the names of objects. */
export function neutralContext(backend: CallContext): CallContext {
  return {
    setting: initialSetting,
    version: LATEST_VERSION,
    // Forks share what is compiled, and may have clocks of their own.
    get clock() {
      return backend.clock;
    },
    transactionMicros: 0,
    statementMicros: 0,
    currentMicros: () => backend.currentMicros(),
    readsStored: true,
    currentOid,
    notice() {},
    checkInterrupt() {},
    typeByOid: (oid) => backend.typeByOid(oid),
  };
}
