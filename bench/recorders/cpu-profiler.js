// Preloaded into a process: each SIGUSR2 starts or stops its CPU profiler. `--cpu-prof` would also
// record the start and the fill. The profile appears as PID.cpuprofile in BENCH_PROFILE_DIR.
const { renameSync, writeFileSync } = require('node:fs');
const { Session } = require('node:inspector');
const { join } = require('node:path');

const session = new Session();
let isRunning = false;

session.connect();
session.post('Profiler.enable');
process.on('SIGUSR2', () => {
  isRunning = !isRunning;
  if (isRunning) session.post('Profiler.start');
  else
    session.post('Profiler.stop', (error, result) => {
      if (error) throw error;
      const path = join(process.env.BENCH_PROFILE_DIR, `${process.pid}.cpuprofile`);
      writeFileSync(`${path}.part`, JSON.stringify(result.profile));
      renameSync(`${path}.part`, path);
    });
});
