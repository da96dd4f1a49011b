/**
 * The command line of `cache`: a Redis server, or a peer of a distributed cache.
 *
 * @module
 */
import type { Group } from "../../_internal/cli/commands.ts";
import { COMMANDS as TABLE, main } from "./cache_commands.ts";

export { UsageError } from "../../_internal/cli/command_line.ts";
export { main, runProgram } from "./cache_commands.ts";
export { parseRedisArguments, type RedisArguments } from "./_redis_cli.ts";

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<void> = TABLE;

if (import.meta.main) Deno.exit(await main(Deno.args));
