import { type FileSystem, RealFileSystem } from "../../_internal/disk/file_system.ts";
import { StateFolder as MachineFolder } from "../../raft/internal.ts";

/** `member/state` in a data directory, which has the member's databases. */
export class StateFolder extends MachineFolder {
  constructor(dataDir: string, fileSystem: FileSystem = new RealFileSystem()) {
    super(`${dataDir}/member/state`, fileSystem);
  }
}
