import { type CommonServer, serverContract } from "../../_internal/testing/server_contract.ts";
import { storeApp } from "../testdata/store_app.ts";
import { askFailingServer, httpSubject, impatient } from "./_test_subject.ts";
import { serve } from "./http1.ts";

const subject = httpSubject();

serverContract<CommonServer>({
  ...subject,
  name: "`serve()`",
  start: (options) => serve(impatient(options), storeApp()),
  startOnSocket: (path) => serve({ path }, storeApp()),
  withFailingCallbacks: (fail) => askFailingServer((options) => serve(options, fail), fail),
});

serverContract<CommonServer>({
  ...subject,
  name: "`serve({ workers })` (Deno)",
  start: (options) =>
    serve({ ...impatient(options), workers: 1 }, import.meta.resolve("../testdata/store_app.ts")),
  // Of the callbacks, only `onListen` stays in this thread.
  withFailingCallbacks: (fail) =>
    askFailingServer(
      ({ port, onListen }) =>
        serve(
          { port, onListen, log() {}, workers: 1 },
          import.meta.resolve("../testdata/store_app.ts"),
        ),
      fail,
    ),
  notApplicable: {
    ...subject.notApplicable,
    "members": "its `stats()` asks the threads, and so returns a promise",
    "stale socket": "threads cannot share a Unix socket",
    "clock": "a clock cannot be sent to another thread",
  },
});
