/** URLs, so that a run on our own servers loads none of this folder's other files. */
const DRIVERS: ReadonlyMap<string, () => URL> = new Map([
  ["postgres", () => new URL("./postgres_driver.ts", import.meta.url)],
  ["redis", () => new URL("./redis_driver.ts", import.meta.url)],
]);

/** Returns the module whose driver runs a service's installed program, if there is such a driver. */
export function installedDriverOf(kind: string): URL | undefined {
  return DRIVERS.get(kind)?.();
}
