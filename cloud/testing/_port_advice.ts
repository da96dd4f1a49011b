/** The command that `groundwork run` prints when it stops for a taken port. */
import { type RunArguments, runLineOf } from "./_advice.ts";
import type { KnownPort } from "./_known_ports.ts";

const PORT_OPTION = /^--(?!allow-)(?:\w+-)?port$/;

function offer(purpose: string, args: RunArguments, flags: readonly string[]): string[] {
  const line = runLineOf({ ...args, own: [...args.own, ...flags] });
  if (line !== undefined) return [`${purpose}:`, `  ${line}`];
  return flags.length > 0 ? [`${purpose}, add ${flags.join(" ")}`] : [];
}

export function adviseOwnClients(args: RunArguments): string[] {
  return offer("To use our own clients, which leave that program alone", args, ["--own-clients"]);
}

/** Gives the command without the option that asks for a port. */
export function adviseFreePort({ own, child }: RunArguments, port: number): string[] {
  const words = own.flatMap((word) =>
    PORT_OPTION.test(word.split("=")[0]!) ? word.split("=") : word
  );
  const at = words.findIndex((word, at) => PORT_OPTION.test(word) && words[at + 1] === `${port}`);
  if (at < 0) return [];

  words.splice(at, 2);
  return offer("To use a free port, to which Node.js is redirected", { own: words, child }, []);
}

/**
 * Gives the command in which our servers take the ports, and which fails while those are in use.
 * It allows a port only if nothing here could serve it.
 */
export function adviseTakingOver(args: RunArguments, ports: readonly KnownPort[]): string[] {
  const served = ports.filter(({ servers }) => servers.length > 0);
  const others = ports.filter((known) => !served.includes(known)).map(({ port }) => port);
  const fixed = new Map(
    served.filter(({ servers, part }) => servers.length === 1 && part === "port")
      // The option applies to the first server of its kind.
      .filter(({ servers }) => servers[0]!.key === servers[0]!.definition.name)
      .map(({ servers, port }) => [`--${servers[0]!.key}-port`, `${port}`]),
  );

  const purposes = [
    ...served.map(({ port }) => `serve port ${port} once you have stopped its program`),
    ...others.map((port) => `let the tests change the data at port ${port}`),
  ];
  const flags = [...fixed, ...others.map((port) => ["--allow-port", `${port}`])].flat();
  return offer(`To ${purposes.join(", and ")}`, args, flags);
}
