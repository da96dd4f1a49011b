import { closeSync, openSync } from "node:fs";

/** The path of a data folder's socket. One that is too long for an address goes through a descriptor. */
export function socketPathOf(data: string): Disposable & { path: string } {
  const path = `${data}/engine.sock`;
  if (new TextEncoder().encode(path).length < 100) return { path, [Symbol.dispose]() {} };
  const fd = openSync(data, "r");
  return { path: `/proc/self/fd/${fd}/engine.sock`, [Symbol.dispose]: () => closeSync(fd) };
}
