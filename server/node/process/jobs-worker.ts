// The thread of jobs/thread.ts begins here.

import { serveJobs } from '../jobs/serve.ts';
import { workInBackground } from '../priority.ts';

workInBackground();
serveJobs({
  bank: async () => (await import('../bank/job.ts')).answerBank,
  http: async () => (await import('../http/translate.ts')).translate,
});
