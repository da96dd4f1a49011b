import { availableParallelism, totalmem } from "node:os";
import process from "node:process";
import { checkOptions, integer, oneOf, type OptionRules } from "../../_internal/options.ts";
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
  labels?: Record<string, string>;
  /** Sets it for the whole cluster, once. */
  nodeTimeoutMs?: number;
  acme?: MeshAcmeOptions;
}

export const NODE_RULES: OptionRules<NodeSettings> = {
  driver: oneOf("process", "container"),
  httpHostname: "string",
  httpPort: "port",
  httpsPort: "port",
  dnsPort: "port",
  meshPort: "port",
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
};

export function checkNodeSettings(settings: object): NodeSettings {
  return checkOptions("a node", settings as NodeSettings, NODE_RULES, POLICY);
}

/** Returns what a node offers: by default the whole machine, or what its cgroup allows. */
export function capacityOf({ memoryBytes, cpus }: NodeSettings): Resources {
  return {
    memoryBytes: memoryBytes ?? Math.min(totalmem(), process.constrainedMemory?.() || Infinity),
    cpus: cpus ?? availableParallelism(),
  };
}
