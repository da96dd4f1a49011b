// Needs Deno: system calls.
import "../../_internal/testing/whole_file_if_allowed.ts";
import { recordedCases, type Session } from "../../_internal/testing/recorded_cases.ts";
import { HttpClient } from "../../web/http_client/mod.ts";
import { HAS_FAKE_KERNEL } from "./_test_kernel.ts";
import { Machine } from "./_test_machine.ts";
import { requestsOn, startDocker } from "./_test_requests.ts";

recordedCases("The engine answers as Docker does", {
  folder: new URL("./testdata/docker/", import.meta.url),
  ignore: !HAS_FAKE_KERNEL,
  async startOurs(): Promise<Session> {
    const stack = new AsyncDisposableStack();
    const machine = stack.use(await Machine.start());
    const client = stack.use(new HttpClient({ socketPath: `${machine.data}/engine.sock` }));
    return { run: requestsOn(client), [Symbol.asyncDispose]: () => stack.disposeAsync() };
  },
  startIncumbent: startDocker,
});
