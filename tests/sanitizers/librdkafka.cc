/// What the sanitizers need for a program that loads librdkafka.
///
/// glibc's C11 thread functions bypass their interceptors. TSan would neither know librdkafka's
/// threads, which then crash, nor see its locks. The leak check would not scan their stacks, and so
/// report a client that is still shutting down. These replace them by way of pthreads; glibc gives
/// each C11 type the layout of its pthread counterpart.

#include <cerrno>
#include <cstdint>
#include <memory>
#include <pthread.h>
#include <threads.h>

namespace {

static_assert(sizeof(mtx_t) == sizeof(pthread_mutex_t) && sizeof(cnd_t) == sizeof(pthread_cond_t) &&
              sizeof(once_flag) == sizeof(pthread_once_t));

pthread_mutex_t* posix(mtx_t* mutex) {
  return reinterpret_cast<pthread_mutex_t*>(mutex);
}

pthread_cond_t* posix(cnd_t* condition) {
  return reinterpret_cast<pthread_cond_t*>(condition);
}

int status(int error) {
  if (error == ETIMEDOUT) return thrd_timedout;
  return error == 0 ? thrd_success : thrd_error;
}

struct Start {
  thrd_start_t function;
  void* argument;
};

void* run(void* opaque) {
  const std::unique_ptr<Start> start(static_cast<Start*>(opaque));
  // NOLINTNEXTLINE(performance-no-int-to-ptr): a pthread's result is a pointer
  return reinterpret_cast<void*>(std::intptr_t{start->function(start->argument)});
}

}  // namespace

extern "C" {

/// The library is not instrumented, so its atomics are invisible and its calls of memcpy and free
/// would look like races. The callbacks that it makes into spool are still checked.
/// That also hides its read-write locks, under which it hands a new mutex to another thread.
/// glibc frees the thread-local data of the library's ended threads under a hidden lock as well.
const char* __tsan_default_suppressions() {  // NOLINT: the sanitizer's name
  return "called_from_lib:librdkafka.so\nrace:^mtx_init$\nrace:_dl_deallocate_tls$";
}

int thrd_create(thrd_t* thread, thrd_start_t function, void* argument) {
  auto* const start = new Start{function, argument};
  const int error = pthread_create(thread, nullptr, run, start);
  if (error != 0) delete start;
  return status(error);
}

int thrd_join(thrd_t thread, int* result) {
  void* returned = nullptr;
  const int error = pthread_join(thread, &returned);
  if (result != nullptr) *result = static_cast<int>(reinterpret_cast<std::intptr_t>(returned));
  return status(error);
}

void call_once(once_flag* flag, void (*function)()) {
  pthread_once(reinterpret_cast<pthread_once_t*>(flag), function);
}

int mtx_init(mtx_t* mutex, int type) {
  pthread_mutexattr_t attributes;
  pthread_mutexattr_init(&attributes);
  if ((type & mtx_recursive) != 0) pthread_mutexattr_settype(&attributes, PTHREAD_MUTEX_RECURSIVE);
  return status(pthread_mutex_init(posix(mutex), &attributes));
}

int mtx_lock(mtx_t* mutex) {
  return status(pthread_mutex_lock(posix(mutex)));
}

int mtx_unlock(mtx_t* mutex) {
  return status(pthread_mutex_unlock(posix(mutex)));
}

/// librdkafka orders a mutex's last use before this call by atomics, such as its termination flag.
/// Taking the mutex shows the sanitizer that order; one that is still held is still reported.
void mtx_destroy(mtx_t* mutex) {
  if (pthread_mutex_trylock(posix(mutex)) == 0) pthread_mutex_unlock(posix(mutex));
  pthread_mutex_destroy(posix(mutex));
}

int cnd_init(cnd_t* condition) {
  return status(pthread_cond_init(posix(condition), nullptr));
}

int cnd_signal(cnd_t* condition) {
  return status(pthread_cond_signal(posix(condition)));
}

int cnd_broadcast(cnd_t* condition) {
  return status(pthread_cond_broadcast(posix(condition)));
}

int cnd_wait(cnd_t* condition, mtx_t* mutex) {
  return status(pthread_cond_wait(posix(condition), posix(mutex)));
}

int cnd_timedwait(cnd_t* condition, mtx_t* mutex, const timespec* until) {
  return status(pthread_cond_timedwait(posix(condition), posix(mutex), until));
}

void cnd_destroy(cnd_t* condition) {
  pthread_cond_destroy(posix(condition));
}

}  // extern "C"
