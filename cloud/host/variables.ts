/** The variables that lead clients to a project's servers. */
import { serviceNamed } from "../services/catalog.ts";
import { renamed } from "../stack/renamed.ts";
import { type ContainerSpec, describeAddress } from "./container_spec.ts";

/** A server's main port on this machine, and its second one if its variables name that. */
export type OwnPorts = readonly [port: number, secondPort?: number | undefined];

function variablesAt({ server }: ContainerSpec, ports: OwnPorts): Record<string, string> {
  return describeAddress(serviceNamed(server!.kind), server!, ...ports).env;
}

/**
 * Returns the names under which a server's variables are offered, each with the variable's own name. The first
 * server of a kind has the plain names. Where there are several, each also has them after its own name:
 * `ORDERS_DB_DATABASE_URL`.
 */
export function variableNames(
  spec: ContainerSpec,
  all: readonly ContainerSpec[],
): Record<string, string> {
  const kin = all.filter(({ server }) =>
    server?.kind === spec.server!.kind && server.variables === spec.server!.variables
  );
  const name = spec.service ?? spec.name;
  const own = `${name.toUpperCase().replace(/\W/g, "_").replace(/^\d/, "_$&")}_`;
  // A plain client of Redis would fail on a cluster.
  const first = kin.find(({ server }) => !server!.settings["isCluster"]) ?? kin[0];
  const prefixes = [...first === spec ? [""] : [], ...kin.length > 1 ? [own] : []];
  const names = Object.keys(variablesAt(spec, [0]));
  return Object.fromEntries(
    prefixes.flatMap((prefix) => names.map((name) => [prefix + name, name])),
  );
}

/** Returns the variables of servers, each of which comes with its ports. */
export function variablesOf(ports: ReadonlyMap<ContainerSpec, OwnPorts>): Record<string, string> {
  const all = [...ports.keys()];
  const each = [...ports].map(([spec, own]) =>
    renamed(variablesAt(spec, own), variableNames(spec, all))
  );
  return Object.assign({}, ...each);
}

/** Returns the names of this process's variables that clients would prefer to those of the servers. */
export function overridingNames(variables: Readonly<Record<string, string>>): string[] {
  // AWS's SDK for JavaScript ignores the keys in the environment if that names a profile.
  return "AWS_ACCESS_KEY_ID" in variables && globalThis.process.env["AWS_PROFILE"]
    ? ["AWS_PROFILE"]
    : [];
}
