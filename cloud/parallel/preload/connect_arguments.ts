/** The arguments of a socket's `connect()`, which come in several forms. */
import type { Socket } from "node:net";

const { nextTick } = globalThis.process;

const THIS_MACHINE = /^(?:localhost\.?|(?:::ffff:)?127(?:\.\d+){3}|0\.0\.0\.0|::1?)$/i;

export interface Target {
  readonly port?: number | string;
  readonly host?: string;
  readonly path?: string;
}

/** Returns the options among them. `net.connect()` passes those in an array. */
export function targetOf([first, second]: readonly unknown[]): Target {
  if (Array.isArray(first)) return first[0] ?? {};
  if (typeof first === "object") return first ?? {};
  // As in Node.js, a string that is not a number is a path.
  if (typeof first === "string" && !(Number(first) >= 0)) return { path: first };
  return { port: first as number, ...typeof second === "string" && { host: second } };
}

export function withTarget(args: unknown[], target: Target): unknown[] {
  if (!Array.isArray(args[0])) return [target, ...args.filter((arg) => typeof arg === "function")];
  // The array has a hidden mark, which a copy would lack.
  args[0][0] = target;
  return args;
}

/** Returns the port of a target on this machine. */
export function localPortOf({ port, host, path }: Target): number | undefined {
  const isLocal = !path && (!host || THIS_MACHINE.test(host));
  return isLocal && Number(port) > 0 ? Number(port) : undefined;
}

/** Fails as a refused connection does, once the client has added its listeners. */
export function refuseConnection(socket: Socket, error: Error): Socket {
  nextTick(() => socket.destroy(error));
  return Object.assign(socket, { connecting: true });
}
