import "../../../_internal/testing/whole_file_if_allowed.ts";
// This starts PostgreSQL. Within a test, the sanitizers would see its processes.
import "../../../orm/postgres/_test_cluster.ts";
import { registerCorpus } from "../corpus.ts";

// graphile-worker leaves timers running after it stops.
await registerCorpus("orm", { sanitizeOps: false, sanitizeResources: false });
