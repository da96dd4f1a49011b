/** The `tls-*` parameters that a container gives redis-server. */
import type { Container } from "../../image_settings/container.ts";
import type { Directive } from "./_directives.ts";

/** The parameters that name a file or a folder. */
const PATH = /^tls-(?:(?:client-)?(?:cert|key)-file|ca-cert-(?:file|dir))$/;
/** The other parameters that the server follows, or refuses. */
const PLAIN =
  /^tls-(?:auth-clients|ciphers|ciphersuites|protocols|replication|(?:client-)?key-file-pass)$/;

/** Whether `readTls()` takes a parameter. */
export function isTlsParameter(name: string): boolean {
  return PATH.test(name) || PLAIN.test(name);
}

/** Returns the parameters of a server with `tls-port`, with this machine's paths. */
export function readTls(
  container: Container,
  directives: readonly Directive[],
): Record<string, string> {
  const last = new Map(directives.map(({ name, values }) => [name, values.join(" ")]));
  if (/^cn$/i.test(last.get("tls-auth-clients-user") ?? "")) {
    container.refuse("tls-auth-clients-user");
  }

  const parameters = [...last].filter(([name, value]) => isTlsParameter(name) && value !== "");
  return Object.fromEntries(
    parameters.map((
      [name, value],
    ) => [name, PATH.test(name) ? container.fileAt(container.resolve(value)) : value]),
  );
}
