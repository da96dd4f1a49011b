/** `grokzen/redis-cluster`, which runs a whole cluster in one container. Its README lists its variables. */
import { REDIS_VERSIONS } from "../../../servers/common/versions.ts";
import { wantsInstalled } from "../../drivers/installed.ts";
import type { Container, Image, Reading } from "../../image_settings/container.ts";

const FIRST_PORT = 7_000;
const PRIMARIES = 3;
const REPLICAS_PER_PRIMARY = 1;
const MAX_NODES = 1_000;
/** The version of the tag `latest`. */
const LATEST = "7.2";

function listPorts(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, index) => first + index);
}

function read(container: Container): Reading {
  if (wantsInstalled()) {
    return { port: FIRST_PORT, settings: {}, reasonToSkip: "--real starts no cluster" };
  }
  for (const name of ["SENTINEL", "STANDALONE"]) {
    if (container.variable(name) === "true") container.refuse(`${name}=true`, name);
  }
  // Clients are always sent to this machine.
  for (const name of ["IP", "BIND_ADDRESS"]) container.variable(name);

  const replicas = container.integer("SLAVES_PER_MASTER") ?? REPLICAS_PER_PRIMARY;
  const nodes = (container.integer("MASTERS") ?? PRIMARIES) * (replicas + 1);
  if (nodes < 1 || nodes > MAX_NODES) container.fail(`it needs 1 to ${MAX_NODES} nodes`, "MASTERS");
  const [port, ...twinPorts] = listPorts(container.integer("INITIAL_PORT") ?? FIRST_PORT, nodes);

  container.notes.add("one node has all slots, and answers on the ports of all nodes");
  const version = container.chooseVersion(REDIS_VERSIONS, container.taggedVersion ?? LATEST);
  return { port: port!, twinPorts, settings: { isCluster: true, version, json: false } };
}

export const CLUSTER_IMAGE: Image = {
  names: /^grokzen\/redis-cluster$/,
  isLookalike: true,
  describe: () => ({ ports: listPorts(FIRST_PORT, PRIMARIES * (REPLICAS_PER_PRIMARY + 1)) }),
  programs: /^redis-cluster$/,
  dataPaths: () => ["/redis-data"],
  variables: /^$/,
  isLight: true,
  read,
};
