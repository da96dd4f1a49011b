import { assertEquals } from "@std/assert";
import { CodedError, KindError } from "./coded_error.ts";

class SomeError extends CodedError {
  constructor(readonly code: string, cause?: unknown) {
    super("failed", { cause });
  }
}

Deno.test("`CodedError.kind` follows the code, and else the cause", () => {
  const held = new KindError("in_use", "held");
  const full = Object.assign(new Error("write"), { code: "ENOSPC" });
  const cases = [
    ["timeout", undefined, "timeout"],
    ["KV_LOCKED", undefined, "in_use"],
    ["bad_data", undefined, "invalid_argument"],
    ["23505", undefined, "conflict"],
    ["damaged", held, "corrupt"],
    ["ERR_LOAD", new SomeError("failed", held), "in_use"],
    ["KV_WRITE", full, "disk_full"],
    ["KV_WRITE", new Error("EIO"), "other"],
  ] as const;
  for (const [code, cause, kind] of cases) {
    assertEquals(new SomeError(code, cause).kind, kind, code);
  }
});

Deno.test("`CodedError.kind` tells first of a write that may have happened", () => {
  const flagged = (isOutcomeUnknown: boolean, code: string, cause?: unknown) =>
    Object.assign(new SomeError(code, cause), { isOutcomeUnknown });
  const inDoubt = flagged(true, "full");

  assertEquals(inDoubt.kind, "outcome_unknown");
  assertEquals(new SomeError("failed", inDoubt).kind, "outcome_unknown");
  assertEquals(flagged(false, "KV_READ_ONLY", inDoubt).kind, "disk_full");
  assertEquals(new SomeError("closed", inDoubt).kind, "closed");
});
