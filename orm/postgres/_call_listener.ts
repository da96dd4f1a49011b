import { callSafely } from "../../_internal/call_safely.ts";

/** Calls a program's listener. Its failure is printed, and ends neither the connection nor the process. */
export function callListener(name: string, call: () => unknown): void {
  callSafely(call, (error) => console.error(`The PostgreSQL listener ${name} failed:`, error));
}
