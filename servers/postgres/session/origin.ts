import type { SqlErrorFields } from "../sql_error.ts";

const FRAME = /^ +at (?:(.+?) \()?.*[\\/]([^\\/]+):(\d+):\d+\)?$/m;

/** The place in the engine's source where `error` was made. It names no folder. */
export function originOf(
  { stack = "", message }: Pick<Error, "stack" | "message">,
): SqlErrorFields {
  const frames = stack.slice(stack.indexOf(message) + message.length);
  const [, name = "(anonymous)", file, line] = FRAME.exec(frames) ?? [];
  // Whether a method's name has that of its class before it depends on the runtime.
  const routine = name.slice(name.lastIndexOf(".") + 1);
  return file ? { file, line: Number(line), routine } : {};
}

/** The place from which the running function `callee` was called. */
export function originOfCall(callee: (...args: never[]) => unknown): SqlErrorFields {
  const { stackTraceLimit } = Error, trace = { message: "" };
  // Mapping a frame to its source takes tens of microseconds.
  Error.stackTraceLimit = 1;
  Error.captureStackTrace(trace, callee);
  Error.stackTraceLimit = stackTraceLimit;
  return originOf(trace);
}
