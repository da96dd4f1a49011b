/** The search for damage in a server's folder, and its repair. */
import { type Log, logEntry } from "../../../_internal/log.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { checkIndex } from "../_check_index.ts";
import { SearchError } from "../errors.ts";
import { readMappings } from "./_mappings.ts";
import { readSettings } from "./_settings.ts";
import { DataFolder, type ServerState } from "./data_folder.ts";

export interface FolderCheck {
  /** A message for each damaged file or index. */
  problems: string[];
  indexes: number;
  documents: number;
}

/** Names the indexes that a server would refuse to open for their settings. */
function settingsProblems({ indexes }: ServerState): string[] {
  return Object.entries(indexes).flatMap(([name, { settings, root }]) => {
    try {
      readSettings(settings);
      readMappings(root, settings);
      return [];
    } catch (error) {
      return `The index ${name} cannot be served: ${messageOf(error)}. Correct it in _server.json`;
    }
  });
}

/** @throws {SearchError} `corrupt` for a damaged state without `repair`, `locked` while a server runs. */
export async function checkFolder(path: string, repair: boolean, log: Log): Promise<FolderCheck> {
  const folder = new DataFolder(path, log);
  try {
    if (repair) folder.repairState();
    const state = folder.read();
    const losses = folder.losses(state);
    if (repair && losses.size > 0) {
      for (const index of losses.keys()) {
        folder.remove(index);
        delete state.indexes[index];
        log(logEntry("warn", "forgot an index whose folder is gone", { index }));
      }
      folder.write(state);
      losses.clear();
    }
    const found = {
      problems: [...losses.values(), ...settingsProblems(state)],
      indexes: 0,
      documents: 0,
    };
    for (const name of folder.indexNames().filter((name) => !losses.has(name))) {
      try {
        const own: Log = (entry) => log({ ...entry, index: name });
        const { problems, documents } = await checkIndex(folder.pathOf(name), repair, own);
        found.problems.push(...problems);
        found.indexes++;
        found.documents += documents;
      } catch (error) {
        if (!(error instanceof SearchError)) throw error;
        found.problems.push(error.message);
      }
    }
    return found;
  } finally {
    folder.close();
  }
}
