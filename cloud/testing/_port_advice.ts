/** The commands that `groundwork run` prints when it stops for a taken port. */
import { offer, type RunArguments } from "./_advice.ts";
import { findNetworkCommand } from "./_own_network.ts";

const PORT_OPTION = /^--(?!allow-)(?:\w+-)?port$/;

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
 * Gives the commands that run beside the other programs.
 *
 * @param blocked The taken ports that options ask for.
 * @param variable One that has our address, unless nothing here serves a port.
 */
export function adviseRunningBeside(
  args: RunArguments,
  blocked: readonly number[],
  variable: string | undefined,
): string[] {
  const reading = `If the tests take the address only from our variables, such as ${variable}`;
  const network = "To run them in a network of their own, which has no internet";
  return [
    ...variable ? offer(reading, withoutPorts(args, blocked), ["--tests-read-env"]) : [],
    ...findNetworkCommand() ? offer(network, args, ["--own-network"]) : [],
  ];
}
