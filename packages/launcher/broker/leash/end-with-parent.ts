/**
 * Makes a child process shut down when its parent exits. The nodes and the process that supervises RabbitMQ
 * (leash.ts) load this file with `--require`.
 *
 * The operating system closes the IPC channel however the parent exits, even after SIGKILL. This process then
 * raises SIGTERM. The parent also sends signals over the channel, by name, because Windows has no signal for
 * a graceful shutdown.
 */
import { raise } from '#process/raise';

process.on('message', (signal) => raise(signal as NodeJS.Signals));
process.once('disconnect', () => raise('SIGTERM'));
process.channel?.unref();
