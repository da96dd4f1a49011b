/** The types that commands are written with. Only commands see the whole engine. */
import type { Client } from "../_client.ts";
import type { KeyPositions, Row } from "../_command.ts";
import type { Engine } from "../_engine.ts";

/** The client whose command is running. */
export type Caller = Client<Engine>;

/** A row of a table of commands. */
export type CommandRow = Row<Caller>;

export const NO_KEYS: KeyPositions = [0, 0, 0];
export const ONE_KEY: KeyPositions = [1, 1, 1];
export const TWO_KEYS: KeyPositions = [1, 2, 1];
export const ALL_KEYS: KeyPositions = [1, -1, 1];
/** One key, after the name of a subcommand. */
export const SECOND_KEY: KeyPositions = [2, 2, 1];
