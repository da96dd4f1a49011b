import { checkValue } from "../../_internal/options.ts";
import { transfers } from "./_pool_protocol.ts";

/**
 * Marks an argument or the result of a pool's call, so that its buffers are moved to the other thread
 * and not copied. They are unusable here afterwards. Returns the value.
 */
export function transfer<Value extends object>(
  value: Value,
  buffers: readonly ArrayBuffer[],
): Value {
  transfers.set(value, [...checkValue("transfer()", "buffers", buffers, "array")]);
  return value;
}
