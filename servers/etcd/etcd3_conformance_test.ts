/** The tests of microsoft/etcd3, over TLS with its certificates. The suite is that repository, built. */
import { assertEquals } from "@std/assert";
import { findProgram } from "../../_internal/testing/programs.ts";
import { findSuite } from "../../_internal/testing/suites.ts";
import { temporaryFolder } from "../../raft/testdata/cluster.ts";
import { EtcdServer } from "./server.ts";

const suite = findProgram("node") && findSuite("etcd3");

Deno.test(
  `the tests of microsoft/etcd3 pass${
    suite ? "" : " (ignored: the suite etcd3 or Node.js is absent)"
  }`,
  { ignore: !suite },
  async () => {
    const read = (path: string) => Deno.readTextFileSync(`${suite}/src/test/certs/${path}`);
    const tls = {
      cert: read("certs/etcd0.localhost.crt"),
      key: read("private/etcd0.localhost.key"),
    };
    using folder = temporaryFolder();
    await using server = await EtcdServer.start({ port: 0, tls, dataDir: folder.path });
    const { stdout } = await new Deno.Command("node", {
      args: ["node_modules/mocha/bin/mocha.js", "--reporter", "json"],
      cwd: suite!,
      env: { ETCD_ADDR: `127.0.0.1:${server.port}`, ETCD_VERSION: "3.4.23" },
    }).output();
    const { stats, failures } = JSON.parse(new TextDecoder().decode(stdout));
    const failed = failures.map((one: { fullTitle: string; err: Error }) =>
      `${one.fullTitle}: ${one.err.message}`
    );
    assertEquals({ passes: stats.passes, pending: stats.pending, failed }, {
      passes: 155,
      pending: 2,
      failed: [],
    });
  },
);
