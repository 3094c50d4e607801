/**
 * Loaded (--require) by a Node process that must not outlive its parent. The system closes the IPC
 * channel however the parent ends, SIGKILL included: then this process gets SIGTERM. The parent also
 * sends signals over the channel, by name, because Windows has no signal for a graceful shutdown.
 */
import { raise } from '#process/raise';

process.on('message', (signal) => raise(signal as NodeJS.Signals));
process.once('disconnect', () => raise('SIGTERM'));
process.channel?.unref();
