/** Names of servers as gRPC writes them: `host:port`, `dns:///host:port`, `unix:/path`, a URL. */

export interface Target {
  /** How people know it. */
  readonly name: string;
  /** Where to connect, and what calls are addressed to. */
  readonly url: string;
  /** The path of a socket in the file system, instead of the URL's host. */
  readonly path?: string;
}

/**
 * Reads the name of a server.
 *
 * @throws {TypeError} If it is none.
 */
export function parseTarget(name: string | URL, secure: boolean): Target {
  const [, path] = /^unix:(?:\/\/(?=\/))?(.+)$/.exec(String(name)) ?? [];
  if (secure && (path !== undefined || String(name).startsWith("http://"))) {
    throw new TypeError(`Cannot use tls with ${name}: name the server as host:port or https://…`);
  }
  if (path !== undefined) return { name: `unix:${path}`, url: "http://localhost", path };
  const text = String(name).replace(/^(?:dns|ipv4|ipv6):(?:\/\/[^/]*\/)?|^(?:tcp|grpc):\/\//, "");
  const isUrl = /^https?:\/\//.test(text);
  const url = isUrl ? text : `${secure ? "https" : "http"}://${text}`;
  if (!URL.canParse(url) || (/^[a-z][a-z+.-]*:\//.test(text) && !isUrl)) {
    throw new TypeError(`Cannot call ${name}: a server's name is like localhost:50051`);
  }
  const { hostname, port, protocol } = new URL(url);
  return { name: `${hostname}:${port || (protocol === "https:" ? 443 : 80)}`, url };
}
