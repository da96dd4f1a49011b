/** `redislabs/client-libs-test`, against which Redis' client libraries test. Its script reads variables. */
import type { Container } from "../../image_settings/container.ts";

export const CLIENT_TEST_IMAGE = /^redislabs\/client-libs-test$/;
export const CLIENT_TEST_PORT = 3_000;
const CONFIG_FOLDER = /^\/redis\/config(?:\/|$)/;

/** Returns the flags that its variables stand for. It may run several nodes, and here it runs one. */
export function clientTestFlags(container: Container): string[] {
  if (container.variable("REDIS_CLUSTER") === "yes") container.refuse("a cluster", "REDIS_CLUSTER");
  if ((container.integer("NODES") ?? 1) > 1) container.refuse("more than one node", "NODES");
  if (container.mounts.onThisMachine().some(({ target }) => CONFIG_FOLDER.test(target))) {
    container.refuse("a configuration in /redis/config");
  }

  const password = container.needed("REDIS_PASSWORD");
  const port = container.integer("PORT") ?? CLIENT_TEST_PORT;
  return ["--port", `${port}`, ...password === undefined ? [] : ["--requirepass", password]];
}

/** Returns its port for TLS, which only takes connections, since we do not make its certificates. */
export function clientTestIdlePorts(container: Container): Record<number, string> | undefined {
  if (container.variable("TLS_ENABLED") !== "yes") return undefined;
  container.notes.add("it has no TLS here, and writes no certificates");
  const port = container.integer("TLS_PORT");
  return port === undefined ? undefined : { [port]: "TLS" };
}
