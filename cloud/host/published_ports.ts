import type { PublishedPort, ServerSpec } from "./container_spec.ts";

/** Tells an installed program which of the host's ports lead its links back to itself. */
export function withPublishedPorts(
  server: ServerSpec,
  ports: readonly PublishedPort[],
): ServerSpec {
  const { installed } = server;
  if (installed === undefined) return server;

  const settings = { ...installed.settings, publishedPorts: ports.map(({ port }) => port) };
  return { ...server, installed: { ...installed, settings } };
}
