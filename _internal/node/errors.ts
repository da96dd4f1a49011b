/** The errors of Node.js as the classes of `Deno.errors`, with the code that they came with. */

class SystemError extends Error {
  code?: string;
}

function kind(name: string): typeof SystemError {
  const made = class extends SystemError {
    override readonly name = name;
  };
  Object.defineProperty(made, "name", { value: name });
  return made;
}

const BY_CODE: Readonly<Record<string, string>> = {
  ENOENT: "NotFound",
  ESRCH: "NotFound",
  EEXIST: "AlreadyExists",
  EACCES: "PermissionDenied",
  EPERM: "PermissionDenied",
  ENOTDIR: "NotADirectory",
  EISDIR: "IsADirectory",
  ELOOP: "FilesystemLoop",
  EADDRINUSE: "AddrInUse",
  EADDRNOTAVAIL: "AddrNotAvailable",
  ECONNREFUSED: "ConnectionRefused",
  ECONNRESET: "ConnectionReset",
  ECONNABORTED: "ConnectionAborted",
  ENOTCONN: "NotConnected",
  EPIPE: "BrokenPipe",
  ETIMEDOUT: "TimedOut",
  EBADF: "BadResource",
  ERR_STREAM_DESTROYED: "BadResource",
  EINTR: "Interrupted",
  EBUSY: "Busy",
};

const OTHERS = ["NotCapable", "InvalidData", "UnexpectedEof", "WriteZero", "Http", "NotSupported"];

/** The classes of `Deno.errors`. */
export const errors: Readonly<Record<string, typeof SystemError>> = Object.fromEntries(
  [...new Set([...Object.values(BY_CODE), ...OTHERS])].map((name) => [name, kind(name)]),
);

/** An error of Node.js as Deno would throw it; anything else as it is. */
export function translate(error: unknown): unknown {
  const code = error instanceof Error ? (error as { code?: string }).code : undefined;
  if (code === undefined || error instanceof SystemError) return error;
  const name = BY_CODE[code];
  if (name === undefined) return error;
  return Object.assign(new errors[name]!((error as Error).message, { cause: error }), { code });
}

/** Runs a call of Node.js and throws what Deno would. */
export function translating<Result>(run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    throw translate(error);
  }
}
