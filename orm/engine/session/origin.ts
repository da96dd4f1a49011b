import type { SqlErrorFields } from "../sql_error.ts";

const FRAME = /^ +at (?:(.+?) \()?.*[\\/]([^\\/]+):(\d+):\d+\)?$/gm;

/** The place in the engine's source where `error` was made, or `depth` callers above it. It names no folder. */
export function originOf({ stack = "", message }: Error, depth = 0): SqlErrorFields {
  const frames = stack.slice(stack.indexOf(message) + message.length).matchAll(FRAME);
  const [, routine = "(anonymous)", file, line] = [...frames][depth] ?? [];
  return file ? { file, line: Number(line), routine } : {};
}
