/** The private parts of `cloud/platform` that other units' tests use. */
export { PlatformNode } from "./_node.ts";
export { openMember } from "./cluster/member.ts";
