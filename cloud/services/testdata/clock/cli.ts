/** `groundwork`, with one more entry in the list of services. */
import type { ServiceDefinition } from "../../../stack/definition.ts";
import { CATALOG } from "../../catalog.ts";
import { CLOCK } from "./definition.ts";

(CATALOG as ServiceDefinition[]).unshift(CLOCK);
const [word, ...rest] = Deno.args;
Deno.exit(
  word === "run"
    ? await (await import("../../../testing/cli.ts")).runProgram(rest)
    : await (await import("../../../cli.ts")).runProgram(Deno.args),
);
