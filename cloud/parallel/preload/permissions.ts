/** Under Deno, the preload has only the permissions of the program, and must never cause a prompt. */

export const IS_DENO: boolean = globalThis.process.versions["deno"] !== undefined;

/** Tests may stub it. */
const query = IS_DENO ? Deno.permissions.querySync.bind(Deno.permissions) : undefined;

/** Tells whether Deno has granted a permission. On Node.js, it is always true. */
export function isPermitted(permission: Deno.PermissionDescriptor): boolean {
  try {
    return query === undefined || query(permission).state === "granted";
  } catch {
    // Deno cannot parse the host or the path, so it cannot have granted it.
    return false;
  }
}

/** Returns the permission to connect to an address, or to listen there. */
export function netPermission(host: string, port: number): Deno.NetPermissionDescriptor {
  return { name: "net", host: `${host.includes(":") ? `[${host}]` : host}:${port}` };
}

/** Returns a variable, unless it is unset or may not be read. */
export function readVariable(name: string): string | undefined {
  return isPermitted({ name: "env", variable: name }) ? globalThis.process.env[name] : undefined;
}
