/** `groundwork postgres pg_dump`, `pg_dumpall` and `pg_restore`, which may connect to any machine. */
import { didYouMean } from "../../_internal/did_you_mean.ts";
import { DUMP_OPTIONS } from "../programs/dump/options.ts";
import { executeWith } from "../programs/execute.ts";
import type { Guest } from "../programs/guest.ts";
import { standardStreams } from "../programs/standard_streams.ts";
import { HOSTNAME } from "../host/container_spec.ts";
import { LOCAL_NAMES } from "../host/surroundings.ts";
import { machineGuest, refuseOtherServer } from "./_machine_guest.ts";

const USAGE_EXIT_CODE = 2;

/** Returns the message for a misspelt option. The program refuses any other by itself. */
function findTypo([program, ...args]: readonly string[]): string | undefined {
  const keys = Object.keys(DUMP_OPTIONS[program as keyof typeof DUMP_OPTIONS]);
  const known = keys.map((key) => `--${key.replace(/=$/, "")}`);

  for (const arg of args) {
    const [option = ""] = arg.split("=");
    if (option === "--") break;
    if (!option.startsWith("--") || known.some((name) => name.startsWith(option))) continue;
    const advice = didYouMean(option, known);
    if (advice !== "") return `Unknown option ${option}.${advice}`;
  }
  return undefined;
}

/** Runs the arguments after `groundwork postgres`, and returns the exit code. */
export function runProgram(argv: readonly string[]): Promise<number> {
  const typo = findTypo(argv);
  if (typo !== undefined) {
    console.error(typo);
    return Promise.resolve(USAGE_EXIT_CODE);
  }

  const machine = machineGuest({ services: [] });
  const resolve: Guest["resolve"] = (host = HOSTNAME, port) => {
    const isRemote = !LOCAL_NAMES.test(host);
    return { hostname: host === "localhost" ? HOSTNAME : host, port: port!, isRemote };
  };
  return executeWith(argv, { ...machine, resolve }, standardStreams(true), () => {
    refuseOtherServer(machine);
    return undefined;
  });
}
