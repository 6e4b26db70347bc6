// slow_disk: covers a directory with a FUSE file system that shows the same files. Each read that
// misses the page cache takes longer, also for a page of a mapping. Reads do not wait for each
// other. Writes and syncs are not delayed. bench/run_cold uses it.
//
//   slow_disk DIRECTORY MICROSECONDS
//
// For each line of its input it prints how many reads it has served. At the end of its input it
// unmounts and exits, so it never outlives its caller.
#define FUSE_USE_VERSION 312  // NOLINT: libfuse's name
#include <dirent.h>
#include <fcntl.h>
#include <fuse.h>
#include <pthread.h>
#include <sys/prctl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <string>
#include <thread>

namespace {

constexpr unsigned kMostReadsAtOnce = 256;

struct Disk {
  int covered = -1;  // the directory under the mount
  useconds_t delay_us = 0;
  pthread_t main_thread = pthread_self();
  std::atomic<uint64_t> reads = 0;
};

Disk& TheDisk() { return *static_cast<Disk*>(fuse_get_context()->private_data); }
int Covered() { return TheDisk().covered; }
const char* Relative(const char* path) { return path[1] == '\0' ? "." : path + 1; }
int FileOf(const fuse_file_info* file) { return static_cast<int>(file->fh); }
int Outcome(ssize_t result) { return result < 0 ? -errno : static_cast<int>(result); }

void AnswerInput(const Disk* disk) {
  for (int byte = std::getchar(); byte != EOF; byte = std::getchar()) {
    if (byte != '\n') continue;
    std::puts(std::to_string(disk->reads).c_str());
    std::fflush(stdout);
  }
  pthread_kill(disk->main_thread, SIGHUP);  // libfuse then ends its loop
}

void* Init(fuse_conn_info* connection, fuse_config* config) {
  connection->max_background = connection->congestion_threshold = kMostReadsAtOnce;
  // Only this mount changes the files, so the kernel may keep what it has cached.
  connection->want &= ~FUSE_CAP_AUTO_INVAL_DATA;
  config->kernel_cache = 1;
  config->attr_timeout = config->entry_timeout = 3600;
  config->use_ino = 1;
  std::thread(AnswerInput, &TheDisk()).detach();
  return &TheDisk();
}

int Create(const char* path, mode_t mode, fuse_file_info* file) {
  const int opened = openat(Covered(), Relative(path), file->flags & ~O_DIRECT, mode);
  if (opened < 0) return -errno;
  file->fh = opened;
  return 0;
}

int Read(const char*, char* bytes, size_t count, off_t offset, fuse_file_info* file) {
  ++TheDisk().reads;
  usleep(TheDisk().delay_us);
  return Outcome(pread(FileOf(file), bytes, count, offset));
}

int List(const char* path, void* names, fuse_fill_dir_t add, off_t, fuse_file_info*,
         fuse_readdir_flags) {
  const int opened = openat(Covered(), Relative(path), O_RDONLY | O_DIRECTORY);
  DIR* const directory = opened < 0 ? nullptr : fdopendir(opened);
  if (directory == nullptr) return -errno;
  while (const dirent* const entry = readdir(directory)) add(names, entry->d_name, nullptr, 0, {});
  return Outcome(closedir(directory));
}

void AddNameOperations(fuse_operations* all) {
  all->getattr = [](const char* path, struct stat* status, fuse_file_info*) {
    return Outcome(fstatat(Covered(), Relative(path), status, AT_SYMLINK_NOFOLLOW));
  };
  all->statfs = [](const char*, struct statvfs* status) {
    return Outcome(fstatvfs(Covered(), status));
  };
  all->readdir = List;
  all->mkdir = [](const char* path, mode_t mode) {
    return Outcome(mkdirat(Covered(), Relative(path), mode));
  };
  all->unlink = [](const char* path) { return Outcome(unlinkat(Covered(), Relative(path), 0)); };
  all->rename = [](const char* from, const char* to, unsigned flags) {
    return Outcome(renameat2(Covered(), Relative(from), Covered(), Relative(to), flags));
  };
}

void AddFileOperations(fuse_operations* all) {
  all->create = Create;
  all->open = [](const char* path, fuse_file_info* file) { return Create(path, 0, file); };
  all->release = [](const char*, fuse_file_info* file) { return Outcome(close(FileOf(file))); };
  all->read = Read;
  all->write = [](const char*, const char* bytes, size_t count, off_t at, fuse_file_info* file) {
    return Outcome(pwrite(FileOf(file), bytes, count, at));
  };
  all->fsync = [](const char*, int, fuse_file_info* file) { return Outcome(fsync(FileOf(file))); };
  all->truncate = [](const char*, off_t size, fuse_file_info* file) {
    return file == nullptr ? -ENOSYS : Outcome(ftruncate(FileOf(file), size));
  };
  all->fallocate = [](const char*, int mode, off_t at, off_t count, fuse_file_info* file) {
    return Outcome(fallocate(FileOf(file), mode, at, count));
  };
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::fputs("usage: slow_disk DIRECTORY MICROSECONDS\n", stderr);
    return 1;
  }

  Disk disk;
  disk.covered = open(argv[1], O_RDONLY | O_DIRECTORY);
  disk.delay_us = static_cast<useconds_t>(std::strtoul(argv[2], nullptr, 10));
  if (disk.covered < 0) {
    std::perror(argv[1]);
    return 1;
  }
  prctl(PR_SET_TIMERSLACK, 1);
  (void)std::signal(SIGHUP, SIG_DFL);  // nohup ignores it, and libfuse would leave it so
  fuse_operations operations = {};
  operations.init = Init;
  AddNameOperations(&operations);
  AddFileOperations(&operations);
  std::string foreground = "-f";
  const std::string most = std::to_string(kMostReadsAtOnce);
  std::string threads = "-omax_threads=" + most + ",max_idle_threads=" + most;
  char* words[] = {argv[0], foreground.data(), threads.data(), argv[1]};
  // Unlike exit, this does not wait for the lock of a thread that still reads the input.
  _exit(fuse_main(std::size(words), words, &operations, &disk));
}
