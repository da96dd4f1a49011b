/** Finds the servers that would lose acknowledged writes if they stopped now. */
import { commandLine } from "../../_internal/cli/command_name.ts";
import { messageOf } from "../../_internal/message_of.ts";
import type { FolderServers } from "./folder_servers.ts";
import type { HostedContainer } from "./hosted_container.ts";

/**
 * Only Redis acknowledges a write that a full disk has refused, and keeps it in memory until there is room.
 *
 * @throws {Error} If one of the containers may have such writes.
 */
export async function refuseUnsaved(
  folders: FolderServers,
  containers: readonly HostedContainer[],
): Promise<void> {
  for (const container of containers) {
    const { project, name, service = name, server } = container.spec;
    // A restart is the only remedy for a lost folder.
    if (server?.kind !== "redis" || folders.lostFolderOf(container) !== undefined) continue;

    await folders.memberOf(container)?.check().catch((cause) => {
      const stop = commandLine(`stop ${service}${project ? ` --project-name ${project}` : ""}`);
      throw new Error(
        `Cannot restart ${service}: ${
          messageOf(cause)
        }. Its latest writes may be only in memory. ` +
          `Make room on its disk, or give them up with "${stop}"`,
        { cause },
      );
    });
  }
}
