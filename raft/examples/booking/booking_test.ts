import { assertEquals, assertRejects } from "@std/assert";
import { concat } from "@std/bytes";
import * as fs from "node:fs";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { RpcClient, RpcError } from "../../../rpc/mod.ts";
import { MemoryNetwork, recoverCluster, restoreBackup } from "../../mod.ts";
import { type BookingClient, connectBooking } from "./booking_client.ts";
import type { ClusterService } from "./cluster_service.ts";
import { type BookingMember, startMember } from "./start_member.ts";

const IDS = [1n, 2n, 3n];

/** Three members in this process, each with a folder and a port for clients. */
async function startCluster() {
  const folder = temporaryFolder();
  const network = new MemoryNetwork();
  const members = new Map<bigint, BookingMember>();
  const start = async (id: bigint) => {
    const earlier = members.get(id);
    const member = await startMember({
      id,
      members: new Map(IDS.map((id) => [id, ""])),
      transport: network.transport(id),
      dataDir: `${folder.path}/${id}`,
      snapshotEntries: 10,
      port: earlier === undefined ? 0 : Number(new URL(earlier.url).port),
    });
    members.set(id, member);
  };
  for (const id of IDS) await start(id);

  return {
    network,
    members,
    start,
    urls: [...members.values()].map(({ url }) => url),
    async [Symbol.asyncDispose]() {
      for (const member of members.values()) await member.close();
      folder[Symbol.dispose]();
    },
  };
}

function book({ booking }: BookingClient, customer: string, seat: number) {
  return booking.book({ bookingId: `${customer} ${seat}`, customer, seats: [seat], note: "" });
}

ifAllowed.test("through a rolling restart, each seat is sold once and a subscriber hears of each", async () => {
  await using cluster = await startCluster();
  await using ada = await connectBooking(cluster.urls);
  await using bob = await connectBooking(cluster.urls);
  const changes = ada.watch();
  assertEquals((await changes.next()).value?.data, { kind: "all", seats: [] });

  const winners: string[] = [];
  const sellSome = async () => {
    for (let count = 0; count < 8; count++) {
      const seat = winners.length;
      const [first, second] = await Promise.all([book(ada, "Ada", seat), book(bob, "Bob", seat)]);
      assertEquals(first.ok, !second.ok);
      winners.push(first.ok ? "Ada" : "Bob");
    }
  };
  for (const id of IDS) {
    await Promise.all([sellSome(), cluster.members.get(id)!.close()]);
    await sellSome();
    await cluster.start(id);
  }

  const seats = [...winners.keys()];
  assertEquals((await bob.booking.tickets(seats)).map((ticket) => ticket?.customer), winners);
  let known: number[] = [];
  for await (const { data } of changes) {
    known = data.kind === "all" ? data.seats : [...known, ...data.seats];
    if (known.length >= seats.length) break;
  }
  assertEquals(known, seats);
});

ifAllowed.test("bookings wait for the next leader if one goes without handing over", async () => {
  await using cluster = await startCluster();
  await using first = await connectBooking(cluster.urls);
  await book(first, "Ada", 0);
  await using operator = await RpcClient.connect(cluster.urls[0]!);
  const { leader } = await operator.service<ClusterService>("Cluster").status();

  const follower = cluster.members.get(IDS.find((id) => id !== leader)!)!;
  await using client = await connectBooking([follower.url]);
  cluster.network.isolate(leader!);
  const seats = [1, 2, 3, 4, 5, 6, 7, 8];
  const results = await Promise.all(seats.map((seat) => book(client, "Bob", seat)));
  assertEquals(results, seats.map(() => ({ ok: true })));
});

ifAllowed.test("a removed member stops, and the others take its calls", async () => {
  await using cluster = await startCluster();
  await using client = await connectBooking(cluster.urls);
  await using operator = await RpcClient.connect(cluster.urls[0]!);
  assertEquals(await book(client, "Ada", 0), { ok: true });

  await operator.service<ClusterService>("Cluster").remove(3n);
  for (let seat = 1; seat < 10; seat++) assertEquals(await book(client, "Ada", seat), { ok: true });
  await cluster.members.get(3n)!.finished;
  assertEquals(await client.booking.countSold(), 10);
});

ifAllowed.test("a repeated booking is confirmed again, and a malformed one is refused", async () => {
  await using cluster = await startCluster();
  await using client = await connectBooking(cluster.urls);

  assertEquals([await book(client, "Ada", 1), await book(client, "Ada", 1)], [{ ok: true }, {
    ok: true,
  }]);
  assertEquals(await book(client, "Bob", 1), { ok: false, taken: [1] });
  await assertRejects(() => book(client, "Bob", 1.5), RpcError, "seat numbers");
});

ifAllowed.test("after a restore or a recovery, a subscriber gets the whole state again", async () => {
  using folder = temporaryFolder();
  const at = (name: string) => ({
    id: 1n,
    members: new Map([[1n, ""]]),
    dataDir: `${folder.path}/${name}`,
  });
  let lastId: string | undefined;

  /** Starts on a folder, sells seats, and returns the first event of a subscriber that resumes. */
  const resumeOn = async (name: string, seats: number[]) => {
    const transport = new MemoryNetwork().transport(1n);
    await using member = await startMember({ ...at(name), transport, port: 0 });
    await using client = await connectBooking([member.url]);
    for (const seat of seats) await book(client, "Ada", seat);

    await using operator = await RpcClient.connect(member.url);
    const backup = await Array.fromAsync(
      await operator.service<ClusterService>("Cluster").backup(),
    );
    const changes = await client.booking.changes(lastId);
    const { value } = await changes.next();
    await changes.return?.(undefined);
    lastId = value!.id;
    return { data: value!.data, backup: concat(backup) };
  };

  const { backup } = await resumeOn("first", [1]);
  fs.cpSync(at("first").dataDir, at("behind").dataDir, { recursive: true });
  assertEquals((await resumeOn("first", [2])).data, { kind: "sold", seats: [2] });

  await recoverCluster(at("behind").dataDir);
  assertEquals((await resumeOn("behind", [3, 4])).data, { kind: "all", seats: [1, 3, 4] });
  for (const seats of [[5, 6, 7], [8, 9, 10, 11]]) {
    const name = `restored for ${seats[0]}`;
    await restoreBackup(backup, at(name));
    assertEquals((await resumeOn(name, seats)).data, { kind: "all", seats: [1, ...seats] });
  }
});
