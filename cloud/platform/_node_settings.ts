import { availableParallelism, totalmem } from "node:os";
import process from "node:process";
import { isPortTaken } from "../../_internal/net/free_port.ts";
import { checkOptions, integer, oneOf, type OptionRules } from "../../_internal/options.ts";
import { DEFAULT_PORT } from "./cluster/dial.ts";
import { lastingPort } from "./cluster/lasting_ports.ts";
import type { ClusterMember } from "./cluster/member.ts";
import type { Driver } from "./contract.ts";
import { POLICY } from "./control/checks.ts";
import type { Resources } from "./control/state.ts";
import type { MeshAcmeOptions } from "./mesh/mesh.ts";

/** The settings that a node's folder remembers. A port of 0 picks a free one, which is then remembered. */
export interface NodeSettings extends Partial<Resources> {
  driver?: Driver;
  httpHostname?: string;
  httpPort?: number;
  httpsPort?: number;
  dnsPort?: number;
  meshPort?: number;
  /** The mesh and DNS ports that were picked, and are picked again if they are taken. */
  loosePorts?: number[];
  labels?: Record<string, string>;
  /** Sets it for the whole cluster, once. */
  nodeTimeoutMs?: number;
  acme?: MeshAcmeOptions;
  trustedProxies?: string[];
  /** Files that each have a certificate chain and its key. */
  certificates?: string[];
}

const HTTP_PORT = 8_080, MESH_PORT = 8_444, DNS_PORT = 8_053;
const MAX_CHOICES = 3;

export const NODE_RULES: OptionRules<NodeSettings> = {
  driver: oneOf("process", "container"),
  httpHostname: "string",
  httpPort: "port",
  httpsPort: "port",
  dnsPort: "port",
  meshPort: "port",
  loosePorts: { expected: "a list of ports", test: Array.isArray },
  labels: {
    expected: `texts by names of letters, digits and . / - _, other than "name"`,
    test: (labels) =>
      Object.prototype.toString.call(labels) === "[object Object]" &&
      Object.entries(labels as object).every(([name, value]) =>
        /^(?!name$)[\w.\/-]+$/.test(name) && typeof value === "string"
      ),
  },
  memoryBytes: integer(1),
  cpus: "positive",
  nodeTimeoutMs: integer(1_000, 3_600_000),
  acme: "object",
  trustedProxies: "strings",
  certificates: "strings",
};

export function checkNodeSettings(settings: object): NodeSettings {
  return checkOptions("a node", settings as NodeSettings, NODE_RULES, POLICY);
}

type NodePorts = Required<Pick<NodeSettings, "httpPort" | "meshPort" | "dnsPort" | "loosePorts">>;

/**
 * Chooses a node's ports and opens them. A port that was free a moment ago may be taken by then, even
 * by another of the chosen ones, so it chooses again.
 */
export async function onNodePorts<Opened>(
  member: Pick<ClusterMember, "hostname" | "address">,
  settings: NodeSettings,
  open: (ports: NodePorts) => Promise<Opened>,
): Promise<Opened> {
  for (let choices = 1;; choices++) {
    const ports = await portsOf(member, settings);
    try {
      return await open(ports);
    } catch (error) {
      if (choices === MAX_CHOICES || !isPortTaken(error)) throw error;
    }
  }
}

/** Returns the ports to open and to remember. The node with the API's default port gets the other defaults too. */
export async function portsOf(
  { hostname, address }: Pick<ClusterMember, "hostname" | "address">,
  settings: NodeSettings,
): Promise<NodePorts> {
  const { httpHostname = hostname, httpPort = HTTP_PORT } = settings, loosePorts: number[] = [];
  const isFirst = address.endsWith(`:${DEFAULT_PORT}`);
  async function choose(at: string, known: number | undefined, usual: number): Promise<number> {
    if (known && !settings.loosePorts?.includes(known)) return known;
    const port = await lastingPort(at, known === undefined && isFirst ? usual : known || undefined);
    if (port !== usual) loosePorts.push(port);
    return port;
  }
  return {
    httpPort: httpPort || await lastingPort(httpHostname),
    meshPort: await choose(hostname, settings.meshPort, MESH_PORT),
    dnsPort: await choose(httpHostname, settings.dnsPort, DNS_PORT),
    loosePorts,
  };
}

/** Returns what a node offers: by default the whole machine, or what its cgroup allows. */
export function capacityOf({ memoryBytes, cpus }: NodeSettings): Resources {
  return {
    memoryBytes: memoryBytes ?? Math.min(totalmem(), process.constrainedMemory?.() || Infinity),
    cpus: cpus ?? availableParallelism(),
  };
}
