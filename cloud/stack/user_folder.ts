/** The user's data folder, which keeps Compose projects by name, whichever checkout they are started from. */
import { homedir } from "node:os";
import { isAbsolute, join, resolve } from "node:path";
import process from "node:process";

export const HOME_VARIABLE = "GROUNDWORK_HOME";

/** Returns the folder in which each system expects a program's data. */
function systemDataFolder(): string {
  const { LOCALAPPDATA, XDG_DATA_HOME } = process.env;
  if (process.platform === "win32") return LOCALAPPDATA || join(homedir(), "AppData", "Local");
  if (XDG_DATA_HOME && isAbsolute(XDG_DATA_HOME)) return XDG_DATA_HOME;
  const usual = process.platform === "darwin" ? "Library/Application Support" : ".local/share";
  return join(homedir(), usual);
}

/** Returns the absolute path of the folder that has one for each project. It may not exist yet. */
export function userProjectsFolder(): string {
  return resolve(process.env[HOME_VARIABLE] || join(systemDataFolder(), "groundwork"), "projects");
}
