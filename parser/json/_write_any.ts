/** The general writer of `stringify()`: any layout, any order of members and any depth. */
import { keysOf } from "./_member_order.ts";
import { quote } from "./_quote.ts";
import { isContainer, type NonFinite, prepare, refuseOpaque, scalar } from "./_written_form.ts";
import { RepeatedMembers } from "./value.ts";
import { JsonValueError } from "./_value_error.ts";

/** Open levels from which on every ancestor is remembered to find cycles. */
const CHECK_CYCLES_FROM = 1_000;

interface Frame {
  container: unknown[] | Record<string, unknown>;
  /** The keys of an object, null for an array. */
  keys: string[] | null;
  next: number;
  /** The values of a repeated key that are still to be written. */
  repeated: { key: string; values: unknown[]; next: number } | null;
  /** Nothing was written yet. */
  empty: boolean;
}

/** Writes a prepared value. `unit` indents one level. */
export function writeAny(
  root: unknown,
  nonFinite: NonFinite,
  unit = "",
  order: "insertion" | "sorted" | ((a: string, b: string) => number) = "insertion",
): string {
  const colon = unit === "" ? ":" : ": ";
  const frames: Frame[] = [];
  const ancestors = new Set<unknown>();
  const newLines: string[] = [unit === "" ? "" : "\n"];
  let out = "";
  let frame: Frame | null = null;
  let current: unknown = root;

  for (;;) {
    // Write `current`, a value that was prepared.
    if (isContainer(current)) {
      const container = current as unknown[] | Record<string, unknown>;
      if (frames.length >= CHECK_CYCLES_FROM) {
        if (ancestors.size === 0) { for (const open of frames) ancestors.add(open.container); }
        if (ancestors.has(container)) {
          throw new JsonValueError("cycle", "Cannot write the value as JSON: it contains itself");
        }
        ancestors.add(container);
      }
      const isArray = Array.isArray(container);
      let keys: string[] | null = null;
      if (!isArray) {
        keys = keysOf(container);
        if (keys.length === 0 || ArrayBuffer.isView(container)) refuseOpaque(container);
        if (order === "sorted") keys.sort();
        else if (order !== "insertion") keys.sort(order);
      }
      out += isArray ? "[" : "{";
      frame = { container, keys, next: 0, repeated: null, empty: true };
      frames.push(frame);
    } else out += scalar(current, nonFinite);

    // Find the next value, closing what is complete.
    for (;;) {
      if (frame === null) return out;
      const depth = frames.length;
      if (unit !== "" && newLines.length <= depth) newLines.push(newLines[depth - 1]! + unit);
      if (frame.keys === null) {
        const array = frame.container as unknown[];
        if (frame.next < array.length) {
          const index: number = frame.next++;
          const prepared = prepare(array[index], index);
          current = prepared === undefined ? null : prepared;
          if (!frame.empty) out += ",";
          frame.empty = false;
          if (unit !== "") out += newLines[depth];
          break;
        }
      } else {
        let key: string | null = null;
        let item: unknown;
        const repeated: Frame["repeated"] = frame.repeated;
        if (repeated !== null) {
          key = repeated.key;
          item = repeated.values[repeated.next++];
          if (repeated.next >= repeated.values.length) frame.repeated = null;
        } else if (frame.next < frame.keys.length) {
          key = frame.keys[frame.next++]!;
          item = (frame.container as Record<string, unknown>)[key];
          if (item instanceof RepeatedMembers) {
            if (item.values.length > 0) frame.repeated = { key, values: item.values, next: 0 };
            continue;
          }
        }
        if (key !== null) {
          current = prepare(item, key);
          if (current === undefined) continue;
          if (!frame.empty) out += ",";
          frame.empty = false;
          if (unit !== "") out += newLines[depth];
          out += quote(key) + colon;
          break;
        }
      }
      if (!frame.empty && unit !== "") out += newLines[depth - 1];
      out += frame.keys === null ? "]" : "}";
      frames.pop();
      if (ancestors.size > 0) ancestors.delete(frame.container);
      frame = depth > 1 ? frames[depth - 2]! : null;
    }
  }
}
