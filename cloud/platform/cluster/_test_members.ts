/** Members in a temporary folder, on free ports. */
import { memoryFolder } from "../_test_stubs.ts";
import { type ClusterMember, type MemberOptions, openMember } from "./member.ts";

export class TestMembers implements AsyncDisposable {
  readonly #root = memoryFolder();
  readonly #opened: ClusterMember[] = [];
  #folders = 0;

  newFolder(): string {
    return `${this.#root.path}/node ${++this.#folders}`;
  }

  async open(options: Partial<MemberOptions> = {}): Promise<ClusterMember> {
    const member = await openMember({ folder: this.newFolder(), port: 0, etcdPort: 0, ...options });
    this.#opened.push(member);
    return member;
  }

  join(to: ClusterMember, options: Partial<MemberOptions> = {}): Promise<ClusterMember> {
    return this.open({ join: { url: to.address, token: to.joinToken }, ...options });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#opened.map((member) => member.close()));
    this.#root[Symbol.dispose]();
  }
}
