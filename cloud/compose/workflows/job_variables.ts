/** The variables of a CI job or a dev container, for a command on this machine. */
import { HOSTNAME } from "../../host/container_spec.ts";
import { type Address, changeAddresses, findAddresses, isLocalHost } from "../addresses.ts";
import { actualPortOf, type DeclaredPort, type ServerPorts } from "../declared_ports.ts";
import { knownOf, substitute, type Variables } from "./ci_job.ts";

const PORT_MARK = /\0(?<service>[^\0]*):(?<target>\d+)\0/g;
/** These describe the other machine, and would break a command on this one. */
const OF_THE_MACHINE =
  /^(?:PATH|HOME|USER|SHELL|TMPDIR|DISPLAY|SSH_AUTH_SOCK|DOCKER_(?:HOST|CERT_PATH|TLS_\w+))$/;

/** A job or a dev container. */
export interface VariableOwner {
  readonly variables: Variables;
  /** Its services, by the names under which it reaches them if it runs in a container. */
  readonly hosts: Readonly<Record<string, string>>;
}

/** Returns the port of a service that an address means. */
function findPort(
  { host, port, isHostOnly }: Address,
  hosts: VariableOwner["hosts"],
  ports: readonly DeclaredPort[],
): DeclaredPort | undefined {
  const own = Object.hasOwn(hosts, host)
    ? ports.filter(({ service }) => service === hosts[host])
    : [];
  const isOpen = port === undefined || isHostOnly && !isLocalHost(host);
  const named = own.find(({ target }) => target === port) ?? (isOpen ? own[0] : undefined);
  if (named !== undefined || !isLocalHost(host) || port === undefined) return named;
  return ports.find(({ expected }) => expected === port);
}

/** Replaces each mark by the port that `portOf` gives, and leaves out a variable for which there is none. */
function withoutMarks(
  variables: Variables,
  ports: readonly DeclaredPort[],
  portOf: (declared: DeclaredPort) => number | undefined,
): Variables {
  const entries = Object.entries(variables).map(([name, given]) => {
    const value = substitute(given, PORT_MARK, ({ service, target }) => {
      const declared = ports.find((port) =>
        port.service === service && `${port.target}` === target
      );
      return declared && portOf(declared)?.toString();
    });
    return [name, value];
  });
  return knownOf(Object.fromEntries(entries));
}

/**
 * Returns the variables, with the addresses that the services have on this machine.
 *
 * @param running The servers, by their names.
 */
export function variablesOfJob(
  { variables, hosts }: VariableOwner,
  ports: readonly DeclaredPort[],
  running: ReadonlyMap<string, ServerPorts>,
): Variables {
  const written = withoutMarks(
    variables,
    ports,
    (port) => port.expected ?? actualPortOf(port, running),
  );
  const followed = changeAddresses(written, (address) => {
    const declared = findPort(address, hosts, ports);
    const port = declared && actualPortOf(declared, running);
    if (port === undefined) {
      return Object.hasOwn(hosts, address.host) ? { ...address, host: HOSTNAME } : undefined;
    }

    // Servers listen only on 127.0.0.1.
    const staysLocal = ["", "localhost"].includes(address.host) && !(address.host in hosts);
    const isUnchanged = address.port === undefined && port === declared!.target;
    return { host: staysLocal ? address.host : HOSTNAME, port: isUnchanged ? undefined : port };
  });

  return Object.fromEntries(
    Object.entries(followed).filter(([name]) => !OF_THE_MACHINE.test(name)),
  );
}

/** Adds the ports that only the variables tell of a skipped service. */
export function withUnlisted(
  { variables, hosts }: VariableOwner,
  ports: readonly DeclaredPort[],
): DeclaredPort[] {
  const addresses = findAddresses(withoutMarks(variables, ports, ({ expected }) => expected ?? 0));
  const unlisted = addresses.filter((address) =>
    Object.hasOwn(hosts, address.host) && !isLocalHost(address.host) &&
    address.port !== undefined && findPort(address, hosts, ports) === undefined
  ).map(({ host, port }) => ({ service: hosts[host]!, target: port!, expected: port }));
  return [...ports, ...unlisted];
}
