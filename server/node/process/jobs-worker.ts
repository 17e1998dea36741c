// Entry point of the worker thread that server/api/jobs/thread.ts starts.

import { serveJobs } from '../../api/jobs/serve.ts';
import { workInBackground } from '../../system/priority.ts';

workInBackground();
serveJobs({
  bank: async () => (await import('../../api/bank/job.ts')).runBankJob,
  http: async () => (await import('../../api/http/translate.ts')).translate,
});
