// @ts-nocheck: tests need no type annotations
// Needs Deno: it starts each runtime itself.
/** Cases that our clients must finish, whether or not their originals do. */
import { NO_RESPONSE } from "../../git/transport/http_rules.ts";
import { compare, testWith } from "./_test_comparison.ts";
import { startEtcdServers } from "./_test_etcd.ts";
import { startGitServers } from "./_test_git.ts";

function required(operation, scenes) {
  return scenes.map((scene) => ({ operation, isRetriable: true, ...scene })).entries();
}

testWith(
  ["git", "nginx"],
  "Git outlasts a lost connection, takes any content type, and asks a helper for a user's password",
  async () => {
    const scenes = [
      // This comes first, since Deno repeats a request whose connection it has used before.
      { faults: [{ step: "refs", status: NO_RESPONSE }] },
      { serviceType: "application/octet-stream" },
      { login: "user and helper" },
    ];
    await using servers = await startGitServers({ hasLfs: false });
    await compare(required("clone", scenes), servers.run);
  },
);

testWith(
  ["git", "nginx", "git-lfs"],
  "LFS asks again for an address whose `expires_in` has passed",
  async () => {
    const scenes = [{ faults: [{ step: "expiry", fields: { expires_in: -1 } }] }];
    await using servers = await startGitServers({ hasLfs: true });
    await compare(required("push", scenes), servers.run);
  },
);

testWith(
  ["etcdctl", "nginx"],
  "`EtcdClient` moves on from a learner, and needs no `Status` without a login",
  async () => {
    const scenes = [
      { members: 2, faults: [{ step: "put", error: "rpc not supported for learner" }] },
      { refuser: "etcd" },
      { refuser: "nginx 403" },
    ];
    await using stack = new AsyncDisposableStack();
    await compare(required("put", scenes), await startEtcdServers(stack));
  },
);
