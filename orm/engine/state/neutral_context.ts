import type { CallContext } from "../types/mod.ts";
import type { StateContext } from "./context.ts";
import { Settings } from "./settings.ts";

/** A context in which text forms depend neither on settings nor on the names of objects. */
export function neutralContext(backend: StateContext): CallContext {
  const settings = new Settings([], backend);
  return {
    setting: (name) => settings.get(name),
    clock: backend.clock,
    transactionMicros: 0,
    statementMicros: 0,
    notice() {},
    checkInterrupt() {},
    typeByOid: (oid) => backend.typeByOid(oid),
  };
}
