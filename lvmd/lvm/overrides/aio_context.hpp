// Reuses the LVM library's asynchronous I/O context across commands, to reduce their latency.
#pragma once

namespace lvmd::lvm {

// Each LVM command calls io_setup(2) and io_destroy(2), which waits 20 to 40 ms for an RCU grace
// period. Linking this file overrides both libaio functions. After this call, the overrides keep
// the first context and reuse it. Call it before the first LVM command.
void keep_aio_context();

// Destroys the cached context, or lets LVM destroy it if it is in use. Call it when LVM reports an
// error: LVM may abandon pending I/O, and the next command must not receive those completions.
void discard_aio_context();

}  // namespace lvmd::lvm
