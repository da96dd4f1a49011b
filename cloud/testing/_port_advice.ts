/** The command that `groundwork run` prints when it stops for a taken port. */
import { offer, type RunArguments } from "./_advice.ts";
import type { KnownPort } from "./_known_ports.ts";
import { portsOf } from "./_wanted.ts";

const PORT_OPTION = /^--(?!allow-)(?:\w+-)?port$/;

/** Returns the arguments without some of the options that ask for a port. */
function withoutPorts(
  { own, child }: RunArguments,
  isDropped: (option: string, port: number) => boolean,
): RunArguments {
  const words = own.flatMap((word) =>
    PORT_OPTION.test(word.split("=")[0]!) ? word.split("=") : word
  );
  const isAt = (at: number) =>
    PORT_OPTION.test(words[at] ?? "") && isDropped(words[at]!, Number(words[at + 1]));
  return { own: words.filter((_, at) => !isAt(at) && !isAt(at - 1)), child };
}

/**
 * Gives the command that runs beside the other programs.
 *
 * @param blocked The taken ports that options ask for.
 */
export function adviseDetours(
  args: RunArguments,
  blocked: readonly number[],
  needsOwnClients: boolean,
): string[] {
  const means = [
    ...blocked.length > 0 ? ["a free port, to which Node.js is redirected"] : [],
    ...needsOwnClients ? ["our own clients, which leave that program alone"] : [],
  ];
  const rest = withoutPorts(args, (_, port) => blocked.includes(port));
  return offer(`To use ${means.join(", and ")}`, rest, needsOwnClients ? ["--own-clients"] : []);
}

/**
 * Gives the command in which our servers take the ports, and which fails while those are in use.
 * It allows a port only if nothing here could serve it.
 */
export function adviseTakingOver(
  args: RunArguments,
  blocked: readonly number[],
  ports: readonly KnownPort[],
): string[] {
  const served = ports.filter(({ servers }) => servers.length > 0);
  const stopped = new Set([...blocked, ...served.map(({ port }) => port)]);
  const others = ports.map(({ port }) => port).filter((port) => !stopped.has(port));
  const fixed = new Map(
    served.filter(({ servers, part }) => servers.length === 1 && part === "port")
      // The option applies to the first server of its kind.
      .filter(({ servers }) => servers[0]!.key === servers[0]!.definition.name)
      .filter(({ servers }) => !blocked.includes(portsOf(servers[0]!).port))
      .map(({ servers, port }) => [`--${servers[0]!.key}-port`, `${port}`]),
  );

  const purposes = [
    ...[...stopped].map((port) => `serve port ${port} once you have stopped its program`),
    ...others.map((port) => `let the tests change the data at port ${port}`),
  ];
  const flags = [...fixed, ...others.map((port) => ["--allow-port", `${port}`])].flat();
  const rest = withoutPorts(args, (option) => fixed.has(option));
  return offer(`To ${purposes.join(", and ")}`, rest, flags);
}
