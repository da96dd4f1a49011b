/** The parts of `run --real` that the readers of images and the hosts know. The drivers are in `cloud/installed/`. */
import { optionalVariable } from "../../_internal/permissions.ts";
import type { Settings } from "../stack/definition.ts";

/** Has installed programs run in place of our PostgreSQL and Redis: `1`, or `any` to accept any version. */
export const REAL_VARIABLE = "GROUNDWORK_REAL";
/** The folders that have those programs, as in `PATH`. */
export const REAL_PATH_VARIABLE = "GROUNDWORK_REAL_PATH";

/** The server that an installed program is to stand in for. */
export interface Installed {
  /** The image as the project names it, or the base of a built one: `postgis/postgis:16-3.4`. */
  readonly image?: string;
  /** The settings that only an installed program takes. */
  readonly settings: Settings;
}

/**
 * Whether this process, or the command that has started it, has asked for installed programs.
 *
 * @throws {Error} If the variable has a value that means nothing.
 */
export function wantsInstalled(): boolean {
  const value = optionalVariable(REAL_VARIABLE) ?? "";
  if (/^(?:1|true|any)$/.test(value)) return true;
  if (/^(?:0|false|)$/.test(value)) return false;
  throw new Error(`${REAL_VARIABLE} needs 1, any or 0, not "${value}"`);
}

/** An installed server has the port of its door in this variable, which tells whose fork has opened a link. */
export const SERVER_PORT_VARIABLE = "GROUNDWORK_SERVER_PORT";
