/** The types of the `Deno` namespace that the package's declarations use. See `types.ts`. */

/** The address of a TCP or UDP socket. */
export interface NetAddr {
  transport: "tcp" | "udp";
  hostname: string;
  port: number;
}

/** The address of a Unix socket. */
export interface UnixAddr {
  transport: "unix" | "unixpacket";
  path: string;
}

/** The address of a socket between a virtual machine and its host. */
export interface VsockAddr {
  transport: "vsock";
  cid: number;
  port: number;
}

export type Addr = NetAddr | UnixAddr | VsockAddr;

/** Deno's namespace, in a program that has it. */
type Own = typeof globalThis extends { Deno: infer Namespace } ? Namespace : unknown;
/** The result of one of Deno's functions. Elsewhere a user has no way to get one. */
type ResultOf<Name extends string> = Own extends Record<Name, (...args: never[]) => infer Result>
  ? Awaited<Result>
  : never;

export type FileInfo = ResultOf<"statSync">;
export type FsFile = ResultOf<"openSync">;
export type TlsConn = ResultOf<"connectTls">;
export type CommandOptions = Own extends
  { Command: new (command: string, options?: infer Options) => unknown } ? Options
  : never;
