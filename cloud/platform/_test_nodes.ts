/** Whole nodes in this process, on folders that a test chooses. */
import { freePort } from "../../_internal/testing/free_port.ts";
import { PlatformNode } from "./_node.ts";
import { type ClusterMember, type MemberOptions, openMember } from "./cluster/member.ts";

export interface TestNode extends AsyncDisposable {
  member: ClusterMember;
  node: PlatformNode;
}

/** Returns the options that move a node from the ports in its folder to free ones. */
export function otherPorts(): Pick<MemberOptions, "port" | "etcdPort"> {
  return { port: freePort(), etcdPort: freePort() };
}

export async function startNode(options: MemberOptions): Promise<TestNode> {
  const settings = { httpPort: 0, httpsPort: 0, ...options.settings };
  const member = await openMember({ port: 0, etcdPort: 0, ...options, settings });
  try {
    const node = await PlatformNode.start(member, options.log);
    return {
      member,
      node,
      [Symbol.asyncDispose]: () => node.close("stop").finally(() => member.close()),
    };
  } catch (error) {
    await member.close();
    throw error;
  }
}
