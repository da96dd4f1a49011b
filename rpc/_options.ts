/**
 * Refuses misspelt options: a server that ignored `interceptor` or `ssl` would run unguarded.
 *
 * @throws {TypeError} If `options` has a name that is not among `known`.
 */
export function checkOptions<T extends object>(
  owner: string,
  options: T,
  known: readonly (keyof T & string)[],
): void {
  if (typeof options !== "object" || options === null) {
    throw new TypeError(`The options of ${owner} must be an object`);
  }
  for (const name in options) {
    if (known.includes(name)) continue;
    throw new TypeError(`Unknown option "${name}" of ${owner}: use ${known.join(", ")}`);
  }
}

/** The options of every native client. */
export const CLIENT_OPTIONS = [
  "caCerts",
  "codecs",
  "connectTimeoutMs",
  "timeoutMs",
  "metadata",
  "interceptors",
  "maxMessageBytes",
  "keepAliveMs",
  "signal",
] as const;

/** The options of every native call. */
export const CALL_OPTIONS = ["signal", "timeoutMs", "metadata"] as const;

/** The options of every gRPC channel. */
export const CHANNEL_OPTIONS = ["tls", "http2Limits", "connectTimeoutMs"] as const;

/** The part of some options that is meant for another component. */
export function pickOptions<T extends object, K extends keyof T>(
  options: T,
  names: readonly K[],
): Pick<T, K> {
  const given = names.filter((name) => name in options);
  return Object.fromEntries(given.map((name) => [name, options[name]])) as Pick<T, K>;
}
