/** The commands that `groundwork run` prints for a taken port. */
import { offer, type RunArguments } from "./_advice.ts";
import { type KnownPort, serviceFor } from "./_known_ports.ts";
import { findNetworkCommand } from "./_own_network.ts";

/** The options that take the services from a file, and have a value. */
const SOURCE_OPTION =
  /^(?:-[fp]|--(?:job|matrix|file|project-name|profile|env-file|project-directory))$/;
/** Without a service's name, these apply to every service. */
const SHARED_OPTION = /^--(?=(?:port|password|user|config)(?:=|$))/;
const PORT_OPTION = /^--(?!allow-)(?:\w+-)?port$/;

/** The arguments of a run, and the services that they lead to. */
export interface Choice extends RunArguments {
  /** The words among its own arguments that name services. */
  readonly named: readonly string[];
  /** The kinds of the services that it starts. */
  readonly kinds: readonly string[];
}

/** Returns the options of a run, without those that choose its services. */
function listOtherOptions({ own, named }: Choice): string[] {
  const options = own.filter((word, at) =>
    word !== "--compose" && !SOURCE_OPTION.test(word.split("=")[0]!) &&
    !SOURCE_OPTION.test(own[at - 1] ?? "")
  );
  for (const name of named) {
    // The same word may also be a value, as in `--user postgres`.
    const places = options.flatMap((word, at) => word === name ? at : []);
    const place = places.find((at) => !options[at - 1]?.startsWith("--")) ?? places.at(-1);
    if (place !== undefined) options.splice(place, 1);
  }
  return options;
}

/** Returns the arguments of a run that also has our servers for some ports. It is the same if we have none. */
export function withServices(choice: Choice, ports: readonly KnownPort[]): RunArguments {
  const { own, child, kinds } = choice;
  const lacking = ports.filter(({ servers }) => servers.length === 0);
  const added = lacking.flatMap((known) => serviceFor(known) ?? [])
    .filter((kind) => !kinds.includes(kind));
  if (added.length === 0) return choice;
  if (kinds.length === 0 && lacking.every(({ isOfNearest }) => isOfNearest)) {
    return { own: [...own, "--compose"], child };
  }

  const options = listOtherOptions(choice)
    .map((word) => kinds.length === 1 ? word.replace(SHARED_OPTION, `--${kinds[0]}-`) : word);
  return { own: [...new Set([...kinds, ...added]), ...options], child };
}

/** Gives the command that starts our servers for the ports at which tests were refused. */
export function adviseStarting(choice: Choice, ports: readonly KnownPort[]): string[] {
  const args = withServices(choice, ports);
  const listed = ports.map(({ port }) => port).join(" and ");
  return args === choice ? [] : offer(`groundwork: To serve port ${listed} too`, args);
}

/** Returns the arguments without the options that ask for some ports. */
function withoutPorts({ own, child }: RunArguments, ports: readonly number[]): RunArguments {
  const words = own.flatMap((word) =>
    PORT_OPTION.test(word.split("=")[0]!) ? word.split("=") : word
  );
  const isAt = (at: number) =>
    PORT_OPTION.test(words[at] ?? "") && ports.includes(Number(words[at + 1]));
  return { own: words.filter((_, at) => !isAt(at) && !isAt(at - 1)), child };
}

/**
 * Gives the commands that run beside the other programs, the one without any risk first.
 *
 * @param blocked The taken ports that options ask for.
 * @param mayVouch Whether `--tests-read-env` would let the run go on.
 */
export function adviseRunningBeside(
  args: RunArguments,
  blocked: readonly number[],
  mayVouch: boolean,
): string[] {
  const network = "To run them in a network of their own, which has no internet";
  const reading = "If the tests take every address from our variables";
  return [
    ...findNetworkCommand() ? offer(network, args, ["--own-network"]) : [],
    ...mayVouch ? offer(reading, withoutPorts(args, blocked), ["--tests-read-env"]) : [],
  ];
}
