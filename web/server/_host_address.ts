/** The address that a host gives a program's first server, in Deno's `DENO_SERVE_ADDRESS`. */
import { optionalVariable } from "../../_internal/permissions.ts";
import { isDeno } from "../../_internal/runtime.ts";

const VARIABLE = "DENO_SERVE_ADDRESS";
const ADDRESS =
  /^(?<duplicate>duplicate,)?(?:unix:(?<path>.+)|tcp:\[?(?<hostname>.+?)\]?:(?<port>\d+))$/;

export interface HostAddress {
  readonly place: { readonly hostname: string; readonly port: number } | { readonly path: string };
  /** Whether the server also listens where its options say. */
  readonly isDuplicate: boolean;
}

let isTaken = false;

/**
 * Returns the address, unless a server has taken it or this one keeps its own.
 *
 * @throws {TypeError} If it is neither a TCP address nor a Unix socket.
 */
export function hostAddressFor(options: { fixedAddress?: boolean }): HostAddress | undefined {
  if (isTaken || options.fixedAddress || !isDeno()) return undefined;
  const text = optionalVariable(VARIABLE);
  if (!text) return undefined;

  const groups = ADDRESS.exec(text)?.groups;
  if (groups === undefined) throw unusableAddress("serve()");
  const { duplicate, path, hostname, port } = groups;
  const place = path === undefined ? { hostname: hostname!, port: Number(port) } : { path };
  return { place, isDuplicate: duplicate !== undefined };
}

/** Keeps the address from later servers. */
export function takeHostAddress(): void {
  isTaken = true;
}

/** The error of a server that cannot listen on this kind of address. */
export function unusableAddress(server: string): TypeError {
  return new TypeError(
    `Cannot use ${server} with ${VARIABLE}=${optionalVariable(VARIABLE)}: ` +
      "give app.fetch to Deno.serve instead, or ignore the variable with fixedAddress: true",
  );
}
